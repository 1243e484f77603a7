import type { Instance, Service } from "../../api/types";
import { formatNumber } from "../../text/format";
import { Badge } from "../../ui/status";
import { Text } from "../../ui/text";

const TONES = { passing: "good", warning: "warning", critical: "bad", draining: "neutral", unreadable: "bad" } as const;

export function HealthCounts({ service }: { service: Service }) {
  const states = (Object.keys(TONES) as (keyof typeof TONES)[]).filter((state) => service[state] > 0);
  return (
    <span class="tags">
      {states.map((state) => (
        <Badge key={state} tone={TONES[state]}>
          {formatNumber(service[state])} {state}
        </Badge>
      ))}
    </span>
  );
}

export function InstanceHealth({ instance: { health, draining, reason } }: { instance: Instance }) {
  return (
    <>
      <span class="tags">
        <Badge tone={TONES[health]}>{health}</Badge>
        {draining && <Badge tone={TONES.draining}>draining</Badge>}
      </span>
      {reason && (
        <div class="detail">
          <Text value={reason} />
        </div>
      )}
    </>
  );
}
