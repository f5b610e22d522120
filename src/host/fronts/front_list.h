/* The fronts: FRONT(name, "its folder in src/front/"). The hosts, the options of the server, CMake and the layout test
 * all read this list (access/front_kind.h). RESP stays the first, and is the only one in the library that programs
 * embed. */
#ifdef FRONT
FRONT(resp, "resp")
#ifndef LOCKSTEP_EMBEDDED
FRONT(dns, "dns")
FRONT(etcd, "etcd")
FRONT(mqtt, "mqtt")
#endif
#else
struct front_kind; /* who includes the list defines FRONT first */
#endif
