// Three spheres on a chequered floor, for render.sh.
#version 3.7;
global_settings { assumed_gamma 1 }
camera { location <0, 2.2, -6.5> look_at <0, 0.8, 0> angle 50 right x * image_width / image_height }
light_source { <-6, 9, -7> rgb 1.1 }
sky_sphere { pigment { gradient y color_map { [0 rgb <0.8, 0.85, 1>] [0.35 rgb <0.15, 0.3, 0.8>] } } }
plane { y, 0 pigment { checker rgb 0.85, rgb <0.12, 0.1, 0.3> } finish { ambient 0.15 reflection 0.12 } }
fog { distance 45 color rgb <0.8, 0.85, 1> fog_type 2 fog_offset 0.5 fog_alt 0.5 }
#declare Polished = finish { ambient 0.1 specular 0.8 roughness 0.005 reflection 0.15 }
sphere { <0, 1.1, 0.8>, 1.1 pigment { rgb 0.05 } finish { specular 1 roughness 0.002 reflection 0.8 } }
sphere { <-1.8, 0.7, -0.4>, 0.7 pigment { rgb <0.35, 0.1, 0.8> } finish { Polished } }
sphere { <1.8, 0.7, -0.4>, 0.7 pigment { rgb <0.95, 0.45, 0.03> } finish { Polished } }
