"""The handler's transaction. base says what it must do, and each kind of data layer has a subclass."""
