/* The release. The build defines it for the programs and libraries that report it. */
#ifndef LOCKSTEP_BASE_VERSION_H
#define LOCKSTEP_BASE_VERSION_H

#ifndef LOCKSTEP_VERSION
#define LOCKSTEP_VERSION "0.1.0"
#endif

#endif
