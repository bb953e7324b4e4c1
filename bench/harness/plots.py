# SPDX-License-Identifier: MIT
"""Draws the results that belong to curves with gnuplot: one SVG file for each case, with one panel for each curve.

The background is transparent and the colours are of medium brightness, so a plot is readable on light and dark pages.
"""
import math
import re
import statistics
import subprocess

from harness.results import BOUNDS, OURS, Result, scale_of
from harness.workspace import Failure

INK = "#7d8590"
PANEL_WIDTH, PANEL_HEIGHT = 420, 240
SETTINGS = f"""set encoding utf8
set border 3 linecolor rgb '{INK}'
set tics nomirror out scale 0.5,0 textcolor rgb '{INK}'
set grid ytics linetype 1 linecolor rgb '#c07d8590' linewidth 0.5
unset key
set lmargin 10
set rmargin 10
set tmargin 2.4
set bmargin 3.4
set logscale y"""


def colour_of(system: str) -> str:
    return INK if system in BOUNDS else "#2f81f7" if system == OURS else "#db6d28"


def line_style(system: str) -> str:
    kind = "lines dashtype 2" if system in BOUNDS else f"linespoints pointtype {7 if system == OURS else 5} pointsize 0.55"
    return f"{kind} linewidth 2 linecolor rgb '{colour_of(system)}'"


def quoted(text: str) -> str:
    """Quotes a text for gnuplot, which substitutes nothing within single quotes."""
    return "'" + " ".join(text.split()).replace("'", "''") + "'"


def short(number: float) -> str:
    return f"{number / 1e6:g}M" if number >= 1e6 else f"{number / 1e3:g}k" if number >= 1e3 else f"{number:g}"


def y_label(value: float, unit: str) -> str:
    if unit == "/s":
        return short(value) + unit
    divisor, suffix = scale_of(value, unit)
    return f"{value / divisor:g}{suffix}"


def y_tics(low: float, high: float) -> list[float]:
    """Returns round values for the tics of the y axis, which enclose the range."""
    steps = (1,) if high / low > 300 else (1, 3) if high / low > 30 else (1, 2, 5)
    decades = range(math.floor(math.log10(low)) - 1, math.floor(math.log10(high)) + 2)
    tics = [step * 10.0 ** decade for decade in decades for step in steps]
    return tics[sum(tic < low for tic in tics) - 1:sum(tic <= high for tic in tics) + 1]


def end_labels(curves: dict[str, dict[int, float]], span: float) -> list[str]:
    """Returns the gnuplot commands that label each curve at its last point. Labels stay a tenth of the y axis apart. That
    axis is logarithmic, and `span` is its top value divided by its bottom value."""
    lines = ["unset label"]
    above: dict[int, float] = {}
    for y, x, system in sorted(((points[max(points)], max(points), system) for system, points in curves.items()), reverse=True):
        above[x] = min(y, above.get(x, math.inf) / span ** 0.1)
        lines.append(f"set label {quoted(system)} at {x},{above[x]} offset 1,0 front textcolor rgb '{colour_of(system)}'")
    return lines


def panel(axis: str, results: list[Result]) -> list[str]:
    turns: dict[str, dict[int, list[float]]] = {}
    for result in results:
        turns.setdefault(result.system, {}).setdefault(result.x or 0, []).append(result.value or 0)
    curves = {system: {x: statistics.median(values) for x, values in sorted(points.items())} for system, points in turns.items()}
    xs = sorted({x for points in curves.values() for x in points})
    ys = [y for points in curves.values() for y in points.values()]
    tics = y_tics(min(ys) / 1.2, max(ys))  # keeps a label off the x axis
    is_wide = xs[-1] >= 10 * xs[0]
    lines = [f"set title {quoted(results[0].curve.removeprefix(axis + ': '))} textcolor rgb '{INK}' font ',14' offset 0,-0.6",
             f"set xlabel {quoted(axis)} textcolor rgb '{INK}' offset 0,0.4",
             "set logscale x" if is_wide else "unset logscale x",
             f"set xrange [{xs[0] / 1.3}:{xs[-1] * 1.3}]" if is_wide else f"set xrange [{xs[0] - 0.2}:{xs[-1] + 0.2}]",
             f"set yrange [{tics[0] * 0.999}:{tics[-1] * 1.001}]",
             *end_labels(curves, tics[-1] / tics[0]),
             "set xtics (" + ", ".join(f"'{short(x)}' {x}" for x in xs) + ")",
             "set ytics (" + ", ".join(f"{quoted(y_label(y, results[0].unit))} {y}" for y in tics) + ")",
             "plot " + ", ".join(f"'-' with {line_style(system)}" for system in curves)]
    for points in curves.values():
        lines += [f"{x} {y}" for x, y in points.items()] + ["e"]
    return lines


def draw(group: str, results: list[Result]) -> str:
    """Returns the SVG of one case. The name of the case is also the label of the x axis."""
    curves = list(dict.fromkeys(result.curve for result in results))
    columns = min(len(curves), 2)
    rows = math.ceil(len(curves) / columns)
    script = [f"set terminal svg size {columns * PANEL_WIDTH},{rows * PANEL_HEIGHT} font 'sans-serif,12' noenhanced", SETTINGS,
              f"set multiplot layout {rows},{columns}"]
    for curve in curves:
        script += panel(group, [result for result in results if result.curve == curve])
    try:
        done = subprocess.run(["gnuplot", "--default-settings"], input="\n".join([*script, "unset multiplot", ""]),
                              capture_output=True, encoding="utf-8")
    except FileNotFoundError:
        raise Failure("gnuplot is missing: scripts/install-deps bench installs it") from None
    if done.returncode != 0:
        raise Failure(f"gnuplot cannot draw {group}: {done.stderr.strip()}")
    return tidy(done.stdout, f"decree and etcd by the number of {group}")


def tidy(svg: str, title: str) -> str:
    """Removes gnuplot's empty groups and its tooltips, and gives the picture a title."""
    svg = re.sub(r"<(title|desc)>.*?</\1>|<g [^>]*>\s*</g>", "", svg)
    svg = re.sub(r"(<svg[^>]*>)", rf"\1\n<title>{title}</title>", svg, count=1)
    return "".join(line.strip().replace("\t", " ") + "\n" for line in svg.splitlines() if line.strip())


def plots_of(results: list[Result]) -> dict[str, str]:
    """Returns the SVG of each plot, by file name. Values of 0 are left out, because the axes are logarithmic."""
    points = [result for result in results
              if result.curve and result.x and (result.value or 0) > 0 and result.group.isidentifier()]
    return {f"performance_{group}.svg": draw(group, [point for point in points if point.group == group])
            for group in dict.fromkeys(point.group for point in points)}
