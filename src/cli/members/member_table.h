/* lockstep member list. */
#ifndef LOCKSTEP_CLI_MEMBERS_MEMBER_TABLE_H
#define LOCKSTEP_CLI_MEMBERS_MEMBER_TABLE_H

#include "cli/members/goal.h"

void member_table_print(const struct pursuit *pursuit);

#endif
