/* The fronts: FRONT(name, "its folder in src/"). The hosts, the options of the server, CMake and the layout test all
 * read this list (access/front_kind.h). RESP stays the first. */
#ifdef FRONT
FRONT(resp, "front")
FRONT(dns, "dns")
#else
struct front_kind; /* who includes the list defines FRONT first */
#endif
