import type { ComponentChildren } from "preact";
import { formatNumber } from "../text/format";

export interface Column<Row> {
  title: string;
  /** The title of an "actions" column is only read out. */
  kind?: "number" | "actions";
  cell: (row: Row, index: number) => ComponentChildren;
}

interface TableProps<Row> {
  label: string;
  rows: Row[];
  rowKey: (row: Row) => string | number;
  columns: (Column<Row> | false)[];
}

export function Table<Row>({ label, rows, rowKey, columns }: TableProps<Row>) {
  const shown = columns.filter((column) => column !== false);
  return (
    <div class="table">
      <table aria-label={label}>
        <thead>
          <tr>
            {shown.map(({ title, kind }) => (
              <th key={title} scope="col" class={kind && `${kind}-cell`}>
                {kind === "actions" ? <span class="hidden-label">{title}</span> : title}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row, index) => (
            <tr key={rowKey(row)}>
              {shown.map(({ title, kind, cell }) => (
                <td key={title} class={kind && `${kind}-cell`}>
                  {cell(row, index)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

export function Pager(props: { offset: number; size: number; total: number; href: (offset: number) => string }) {
  const { offset, size, total, href } = props;
  if (offset === 0 && total <= size) return null;
  const last = Math.min(offset + size, total);
  return (
    <nav class="pager" aria-label="Pages">
      <span class="muted">
        {offset < total ? `${formatNumber(offset + 1)}–${formatNumber(last)}` : "None"} of {formatNumber(total)}
      </span>
      {offset > 0 && (
        <a class="button" href={href(Math.max(0, Math.min(offset, total) - size))}>
          Previous
        </a>
      )}
      {last < total && (
        <a class="button" href={href(last)}>
          Next
        </a>
      )}
    </nav>
  );
}
