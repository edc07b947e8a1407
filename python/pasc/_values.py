"""Writes parameters and data frames as JSON, without rounding."""

from __future__ import annotations

import json
import math
from collections.abc import Iterable, Mapping
from ctypes import c_float
from datetime import date, time, timedelta
from decimal import Decimal
from pathlib import Path
from typing import Any
from uuid import UUID

quoted = json.encoder.encode_basestring


def as_json(value: Any) -> str:
    if value is None:
        return "null"
    if isinstance(value, str):
        return quoted(value)
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, int):
        return str(int(value))
    if isinstance(value, float):
        # pandas turns a column of ints into floats as soon as one is missing, and an id must stay the same.
        return repr(float(value)).removesuffix(".0") if math.isfinite(value) else "null" if math.isnan(value) else f'"{value}"'
    if isinstance(value, Decimal):
        return f"{value:f}" if value.is_finite() else "null" if value.is_nan() else f'"{value}"'
    if isinstance(value, (date, time)):
        return f'"{value.isoformat()}"'
    if isinstance(value, timedelta):
        return f'"{value // timedelta(microseconds=1)}us"'
    if isinstance(value, UUID):
        return f'"{value}"'
    if isinstance(value, Mapping):
        return "{" + ",".join(f"{quoted(str(key))}:{as_json(item)}" for key, item in value.items()) + "}"
    if isinstance(value, (list, tuple, set, frozenset)):
        return "[" + ",".join(map(as_json, value)) + "]"
    # The numbers and arrays of NumPy.
    if hasattr(value, "tolist") and type(plain := value.tolist()) is not type(value):
        return as_json(plain)
    raise TypeError(f"pasc cannot take a value of type {type(value).__name__}; convert it to a text or a number")


def as_param(value: Any) -> str:
    text = as_json(value)
    return str(json.loads(text)) if text.startswith('"') else text


def widened(values: list[Any], dtype: object) -> list[Any]:
    """Gives each float of 32 bits its shortest digits, so that 19.99 does not arrive as 19.989999771118164."""
    if str(dtype).lower() not in ("float32", "float", "float[pyarrow]"):
        return values

    def shortest(value: float) -> float:
        candidates = (float(f"{value:.{digits}g}") for digits in range(1, 10))
        return next((candidate for candidate in candidates if c_float(candidate).value == value), value)

    return [None if value is None else shortest(value) for value in values]


def columns_of(frame: Any) -> list[tuple[object, Iterable[Any]]]:
    if hasattr(frame, "get_columns"):  # Polars
        return [(column.name, widened(column.to_list(), column.dtype)) for column in frame.get_columns()]
    if hasattr(frame, "itercolumns"):  # PyArrow
        return [(name, widened(frame[index].to_pylist(), frame[index].type)) for index, name in enumerate(frame.column_names)]
    if hasattr(frame, "reset_index") and hasattr(frame, "columns"):  # pandas
        if any(name is not None and name not in frame.columns for name in frame.index.names):
            frame = frame.reset_index()
        return [(name, widened(column.astype(object).where(column.notna(), None).tolist(), column.dtype)) for name, column in frame.items()]
    raise TypeError(f"an input must be a path, a list of paths or a data frame, and not {type(frame).__name__}")


def write_frame(frame: Any, path: Path) -> None:
    """An array of JSON, so that a frame without rows is no empty file."""
    columns = columns_of(frame)
    row = "{{" + ",".join(quoted(str(name)).replace("{", "{{").replace("}", "}}") + ":{}" for name, _ in columns) + "}}"
    rows = map(row.format, *(map(as_json, values) for _, values in columns)) if columns else iter(())
    with path.open("w", encoding="utf-8") as file:
        # Row 1 is in line 1.
        file.write("[" + next(rows, ""))
        file.writelines(map(",\n{}".format, rows))
        file.write("]\n")
