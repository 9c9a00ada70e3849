// The version of PlumpOS that every program and image of this checkout reports.

export const VERSION = '7.0.0-beta.3';
