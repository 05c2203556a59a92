"""Runs a plain function once per key. It reuses the Attempt class of routes, but needs no web framework."""
