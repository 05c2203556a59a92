"""What needs neither a database nor a framework. It imports nothing from the other folders."""
