"""Rules for the package's source as a whole."""

import ast
import graphlib
import unittest
from collections.abc import Iterator
from importlib.util import resolve_name
from pathlib import Path

ROOT = Path(__file__).parents[2]
TREES = {
    ".".join(path.relative_to(ROOT).with_suffix("").parts): ast.parse(path.read_text("utf-8"))
    for path in (ROOT / "payonce").rglob("*.py")
}
FRAME_READERS = {
    "_getframe", "_getframemodulename", "_current_frames", "currentframe", "getouterframes", "walk_stack",
    "extract_stack", "format_stack", "f_back", "tb_frame", "cr_frame", "gi_frame", "inspect.stack", "inspect.trace",
}


def list_imports(module: str) -> Iterator[str]:
    """Yields the package's modules that one imports, also inside a function or under TYPE_CHECKING."""
    for node in ast.walk(TREES[module]):
        if isinstance(node, ast.ImportFrom):
            source = resolve_name("." * node.level + (node.module or ""), module.rpartition(".")[0])
            for alias in node.names:
                names = (f"{source}.{alias.name}", f"{source}.{alias.name}.__init__", source, source + ".__init__")
                yield from [name for name in names if name in TREES][:1]


class StructureTest(unittest.TestCase):
    def test_no_module_reads_a_stack_frame(self) -> None:
        for module, tree in TREES.items():
            nodes = list(ast.walk(tree))
            attributes = [node for node in nodes if isinstance(node, ast.Attribute)]
            names = {name for node in attributes for name in (node.attr, ast.unparse(node))}
            names |= {node.name for node in nodes if isinstance(node, ast.alias)}
            self.assertEqual(names & FRAME_READERS, set(), module)

    def test_imports_form_no_circle(self) -> None:
        imports = {module: set(list_imports(module)) for module in TREES}
        order = list(graphlib.TopologicalSorter(imports).static_order())  # this raises CycleError
        self.assertIn("payonce._claims.attempt", imports["payonce._asgi.exchange"])
        self.assertCountEqual(order, TREES)
