import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { ApiError } from "../api/client";
import type { Polled } from "../api/use_poll";
import { formatDuration, sentence } from "../text/format";
import { Failure, Notice } from "./status";
import { Text } from "./text";

function StaleNotice({ error, receivedMs }: { error: ApiError; receivedMs: number }) {
  const [now, setNow] = useState(Date.now());
  useEffect(() => {
    const timer = setInterval(() => setNow(Date.now()), 1000);
    return () => clearInterval(timer);
  }, []);
  return (
    <div class="stale-notice">
      <Notice tone="warning" title="This data is stale">
        <p>
          Last updated {formatDuration(now - receivedMs)} ago. <Text value={sentence(error.message)} /> Retrying…
        </p>
      </Notice>
    </div>
  );
}

interface LoadedProps<T> {
  from: Polled<T>;
  /** Shown below the reason for a 403. */
  ifDenied?: ComponentChildren;
  children: (data: T) => ComponentChildren;
}

/** Shows polled data, or why there is none. Becoming stale keeps the children mounted. */
export function Loaded<T>({ from: { data, error, receivedMs = 0 }, ifDenied, children }: LoadedProps<T>) {
  if (data !== undefined) {
    return (
      <div class={error ? "stack stale" : "stack"}>
        {error && <StaleNotice error={error} receivedMs={receivedMs} />}
        {children(data)}
      </div>
    );
  }
  if (!error) return <output class="loading">Loading…</output>;
  return (
    <div class="stack">
      <Failure error={error} />
      {error.status === 403 && ifDenied && <p class="muted">{ifDenied}</p>}
    </div>
  );
}
