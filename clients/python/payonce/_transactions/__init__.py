"""The handler's transaction. The module base defines the interface, and each kind of data layer has a subclass."""
