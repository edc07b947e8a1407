"""Draws the samples of each part of `benches/plots`, and prints its tables.

Points and bars are means, and whiskers reach from the lowest to the highest round. The same samples always give the same file."""

from collections.abc import Iterable
from pathlib import Path
from statistics import mean

import matplotlib
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.ticker import LogLocator

from harness.zookeeper import DEBIAN
from samples import Series, Table, print_table, ratios, with_geometric_mean, with_summary, xs_of

LUA = "Lua 5.4"
PAXOS_PAIRS = [("hardened Paxos", "plain Paxos"), ("hardened Paxos", "PBFT")]
TICKS = "{x:,.10g}"


def style(system: str) -> tuple[str, str]:
    """A colour that colour-blind readers can tell from the others, and a marker."""
    if system.endswith("without majorities"):
        return "#cc79a7", "P"
    if system.startswith("hardened"):
        return ("#f0b060", "D") if "three" in system else ("#d55e00", "o")
    if system.startswith("plain"):
        return "#0072b2", "s"
    return ("#009e73", "v") if system in ("OmniPaxos", "wasmi") else ("#808080", "^")


def spread(points: Iterable[list[float]]) -> tuple[list[float], list[list[float]]]:
    """The means, and the lengths of the whiskers below and above them."""
    means, below, above = zip(*((mean(it), mean(it) - min(it), max(it) - mean(it)) for it in points), strict=True)
    return list(means), [list(below), list(above)]


def panels(figure: Figure, rows: int, columns: int) -> list[Axes]:
    figure.set_size_inches(9, 1 + 2.7 * rows)
    for index in range(rows * columns):
        axes = figure.add_subplot(rows, columns, index + 1, axisbelow=True)
        axes.spines[["top", "right"]].set_visible(False)
        axes.grid(axis="y", color="#e4e4e4")
        axes.yaxis.set_major_formatter(TICKS)
    return figure.axes


def logarithmic(axes: Axes) -> None:
    axes.set_yscale("log")
    axes.yaxis.set_major_locator(LogLocator(subs=(1, 2, 5)))
    axes.yaxis.set_major_formatter(TICKS)
    axes.minorticks_off()


def lines(axes: Axes, table: Table, is_simulated: bool = False) -> None:
    for system, values in table.items():
        (colour, marker), (means, whiskers) = style(system), spread(values.values())
        line, fill, label = ("--", "white", f"{system}, simulated") if is_simulated else ("-", colour, system)
        axes.errorbar(list(values), means, whiskers, fmt=marker + line, color=colour, markerfacecolor=fill, capsize=3, label=label)


def bars(axes: Axes, table: Table) -> None:
    xs, width = xs_of(table), 0.8 / len(table)
    for index, (system, values) in enumerate(table.items()):
        means, whiskers = spread(values.values())
        positions = [xs.index(x) - 0.4 + (index + 0.5) * width for x in values]
        axes.bar(positions, means, 0.92 * width, yerr=whiskers, color=style(system)[0], error_kw={"linewidth": 1}, capsize=2, label=system)
    axes.set_xticks(range(len(xs)), [x.replace(" ", "\n") for x in xs])


def latency(figure: Figure, series: Series) -> None:
    for axes, (group, metrics) in zip(panels(figure, 1, 2), series.items(), strict=True):
        rates, times = metrics["per_second"], metrics["latency_ms"]
        for system in rates:
            (x, x_whiskers), (y, y_whiskers) = spread(rates[system].values()), spread(times[system].values())
            colour, marker = style(system)
            axes.errorbar(x, y, y_whiskers, x_whiskers, color=colour, marker=marker, elinewidth=0.8, capsize=2, label=system)
        logarithmic(axes)
        axes.set(title=f"Servers {group}", xlabel="operations per second", ylabel="median latency, ms (log scale)", xlim=(0, None))
        axes.xaxis.set_major_formatter(TICKS)
        axes.locator_params("x", nbins=5)
        print_table(f"operations per second {group}, by clients", with_summary(rates, "peak", max), *PAXOS_PAIRS)
        print_table(f"latency {group}, ms", times, *PAXOS_PAIRS)


def zookeeper(figure: Figure, series: Series) -> None:
    apache, grid = f"Apache {DEBIAN}", iter(panels(figure, 2, 2))
    for metric, unit in {"per_second": "requests per second", "latency_ms": "median latency, ms"}.items():
        measured = series["three servers"][metric]
        top = 1.08 * max(max(rounds) for values in measured.values() for rounds in values.values())
        for design, title in {"external": "External tree", "internal": "Internal tree, the default"}.items():
            table = {"hardened": measured[design], "plain": measured[f"{design}, plain"], apache: measured[DEBIAN]}
            lines(axes := next(grid), table)
            axes.set(title=title, xlabel="writes, %", ylabel=unit, ylim=(0, top))
            print_table(f"{design}: {unit}, by % of writes", table, ("hardened", "plain"), ("hardened", apache))


def scaling(figure: Figure, series: Series) -> None:
    left, right = panels(figure, 1, 2)
    real, simulated = series["real"]["cpu_us"], series["simulated"]["per_second"]
    lines(left, real)
    left.set(title="Measured: nodes share one machine", xlabel="nodes", ylabel="processor time per command, µs", ylim=(0, None))
    lines(right, simulated, is_simulated=True)
    right.set(title="Simulated: one core per node", xlabel="nodes", ylabel="commands per second", ylim=(0, None))
    print_table("real: processor time per command, µs, by nodes", real, ("hardened", "plain"))
    print_table("real: commands per second", series["real"]["per_second"], ("hardened", "plain"))
    print_table("simulated: commands per second", simulated, ("hardened", "plain"))


def redis(figure: Figure, series: Series) -> None:
    for axes, (group, metrics) in zip(panels(figure, 2, 1), series.items(), strict=True):
        # The client can limit the rate, so the plot shows processor time.
        times, rates = (with_geometric_mean(metrics[metric]) for metric in ("cpu_us", "per_second"))
        bars(axes, times)
        axes.set(title=f"SimpleKV and Redis, {group}", ylabel="processor time per command, µs")
        for title, table in {"processor time, µs": times, "commands per second": rates}.items():
            print_table(f"{title}, {group}", table, *((system, "Redis") for system in table if system != "Redis"))


def writes(figure: Figure, series: Series) -> None:
    metrics = series["on disk"]
    titles = {"per_second": "Writes per second", "latency_ms": "Median latency, ms", "cpu_us": "Processor time per write, µs"}
    for axes, (metric, title) in zip(panels(figure, 1, 3), titles.items(), strict=True):
        bars(axes, metrics[metric])
        axes.set(title=title, xticks=[], xlabel="higher is better" if metric == "per_second" else "lower is better")
        print_table(f"{title}, by clients", metrics[metric], ("hardened Paxos", "etcd"), ("hardened Paxos", "OmniPaxos"))
    print_table("One sync, ms", {"disk": metrics["sync_ms"]["etcd"]})


def replication(figure: Figure, series: Series) -> None:
    for axes, metric in zip(panels(figure, 1, 2), ["instructions", "messages"], strict=True):
        table = series["per command"][metric]
        # Hardening adds no messages, so its line would hide that of plain Paxos.
        plot = bars if metric == "messages" else lines
        plot(axes, table)
        axes.set(title=f"{metric.capitalize()} per command", xlabel="commands per batch")
        print_table(f"{metric} per command, by batch size", table, *PAXOS_PAIRS)
    logarithmic(figure.axes[0])
    figure.axes[0].set_ylabel("instructions (log scale)")


def interpreters(figure: Figure, series: Series) -> None:
    (axes,) = panels(figure, 1, 1)
    table = with_geometric_mean(series["one run"]["time_ms"])
    bars(axes, {system: ratios(table, system, LUA) for system in table})
    axes.set(title="Processor time relative to Lua", ylabel="lower is better")
    print_table("processor time, ms", table, ("hardened", LUA), ("plain", LUA), ("hardened", "plain"), ("hardened", "wasmi"))


PLOTS = {plot.__name__: plot for plot in [latency, zookeeper, scaling, redis, writes, replication, interpreters]}


def draw(part: str, series: Series, file: Path) -> None:
    # Without a salt, the ids in an SVG are random.
    matplotlib.rcParams["svg.hashsalt"] = part
    figure = Figure(layout="constrained", facecolor="white")
    PLOTS[part](figure, series)
    legend = {label: handle for axes in figure.axes for handle, label in zip(*axes.get_legend_handles_labels(), strict=True)}
    figure.legend(legend.values(), legend.keys(), loc="outside lower center", ncols=min(len(legend), 4), frameon=False)
    figure.savefig(file, metadata={"Date": None})
