"""The ways in beside the Redis commands, each at two sizes beside its peer."""
