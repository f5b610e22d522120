/* The command of the lessons on clocks, which their protocols execute and their service names. */
#ifndef LOCKSTEP_CONTRACT_CLOCK_OPS_H
#define LOCKSTEP_CONTRACT_CLOCK_OPS_H

enum { CLOCK_OP_NOW = 0x7c00 };

#endif
