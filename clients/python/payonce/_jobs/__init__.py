"""Runs a plain function once per key, with the attempt of a route and without a web framework."""
