/* The service that MPI's primitives are shown with (lessons/pass/mpi.h). That protocol answers its one command itself,
 * so nothing is left to do here but to declare it. */
#ifndef LOCKSTEP_SERVICE_JOB_JOB_H
#define LOCKSTEP_SERVICE_JOB_JOB_H

#include "contract/service.h"

extern const struct service job_service;

#endif
