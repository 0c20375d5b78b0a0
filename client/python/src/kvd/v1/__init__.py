"""The messages of the protocol, generated from proto/kvd/v1."""
