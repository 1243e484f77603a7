import { useLayoutEffect, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import { Card } from "../../ui/layout";

const HEIGHT = 170;
const MIN_SPAN_SECONDS = 60;

const color = (name: string) => () => getComputedStyle(document.documentElement).getPropertyValue(name);
const rounded = (value: number) => value.toLocaleString("en-US", { maximumSignificantDigits: 3 });
const clock = (seconds: number) => new Date(seconds * 1000).toLocaleTimeString("en-GB");

function options(width: number, seriesCount: number, onHover: (index: number | null) => void): uPlot.Options {
  const axis = { stroke: color("--muted"), font: "11px system-ui, sans-serif", ticks: { show: false } };
  return {
    width,
    height: HEIGHT,
    padding: [10, 24, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false } },
    hooks: { setCursor: [(plot) => onHover(plot.cursor.idx ?? null)] },
    scales: {
      x: { range: (_, min, max) => [Math.min(min, max - MIN_SPAN_SECONDS), max] },
      y: { range: (_, __, max) => [0, (max || 1) * 1.15] },
    },
    axes: [
      { ...axis, size: 28, space: 90, grid: { show: false }, values: (_, ticks) => ticks.map(clock) },
      { ...axis, size: 52, grid: { stroke: color("--border"), width: 1 }, values: (_, ticks) => ticks.map(rounded) },
    ],
    series: [
      {},
      ...Array.from({ length: seriesCount }, (_, index) => ({
        stroke: color(`--series-${index}`),
        fill: index === 0 ? color("--series-fill") : undefined,
        dash: index === 0 ? undefined : [5, 3],
        width: 1.75,
        points: { show: false },
      })),
    ],
  };
}

interface ChartProps {
  title: string;
  hint: string;
  unit: string;
  times: number[];
  series: Record<string, (number | null)[]>;
}

export function Chart({ title, hint, unit, times, series }: ChartProps) {
  const parent = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>();
  const [hovered, setHovered] = useState<number | null>(null);
  const columns = Object.values(series);

  useLayoutEffect(() => {
    const element = parent.current;
    if (!element) return;
    const chart = new uPlot(
      options(element.clientWidth, columns.length, setHovered),
      [[], ...columns.map(() => [])],
      element,
    );
    plot.current = chart;
    const observer = new ResizeObserver(() => chart.setSize({ width: element.clientWidth, height: HEIGHT }));
    observer.observe(element);
    const scheme = matchMedia("(prefers-color-scheme: dark)");
    const redraw = () => chart.redraw();
    scheme.addEventListener("change", redraw);
    return () => {
      scheme.removeEventListener("change", redraw);
      observer.disconnect();
      chart.destroy();
    };
  }, []);
  useLayoutEffect(() => plot.current?.setData([times.map((ms) => ms / 1000), ...columns]), [times]);

  const legend = Object.entries(series).map(([name, values], index) => {
    const value = values[hovered ?? values.length - 1];
    return (
      <span key={name} class={`legend series-${index}`}>
        {name} <strong>{value == null ? "–" : rounded(value) + unit}</strong>
      </span>
    );
  });
  const measured = columns.some((values) => values.some((value) => value !== null));
  return (
    <Card title={title} actions={legend}>
      <div class="chart">
        <div ref={parent} role="img" aria-label={`${title} over time`} class={measured ? undefined : "invisible"} />
        {!measured && <p class="muted">No measurements yet</p>}
      </div>
      <p class="chart-hint hint">{hint}</p>
    </Card>
  );
}
