/* lockstep member list. */
#ifndef LOCKSTEP_CLI_MEMBERS_MEMBER_TABLE_H
#define LOCKSTEP_CLI_MEMBERS_MEMBER_TABLE_H

#include "tools/members/goal.h"

void member_table_print(const struct pursuit *pursuit);
/* A line if `default` survives fewer failures than it was set up to survive. */
void member_table_print_shortfall(const struct listed_group *first);

#endif
