// SPDX-License-Identifier: MIT
// The space-time diagram of a run, up to the present. It fills its box. Its parts are in diagram/.

import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { textWidth, useScaledSize } from "../../pictures/measure";
import { clamp, type Size } from "../../pictures/plane";
import type { Recording } from "../run/recording";
import type { Time } from "../run/script";
import { DiagramButtons } from "./diagram/buttons";
import { type Label, placeLabels } from "./diagram/labels";
import { paintPull, paintScene, paintSeek } from "./diagram/paint";
import { usePalette } from "./diagram/palette";
import { Pen } from "./diagram/pen";
import { usePointer } from "./diagram/pointer";
import { canPull } from "./diagram/pull";
import { buildScene, NAMES_WIDTH } from "./diagram/scene";
import { timeDigits, timeText } from "./format";
import { MessageTooltip } from "./message-card";
import { type Pointing, USUAL_TRIP } from "./pointing";
import { say } from "./say";
import "./space-time.css";

const ZOOM_STEP = 1.5;
/** In a box wider than this, the diagram is magnified. */
const USUAL_WIDTH = 480;
const usualHeight = (nodes: number) => 100 + 20 * nodes;

interface SpaceTimeProps extends Pointing {
  recording: Recording;
  onSeek(at: Time): void;
}

function Diagram(props: SpaceTimeProps & { size: Size; scale: number }) {
  const canvas = useRef<HTMLCanvasElement>(null);
  const palette = usePalette();
  const [zoom, setZoom] = useState(props.protocol === "sim" ? 1 / ZOOM_STEP : 1);
  const scene = buildScene({ ...props, trip: props.trip ?? USUAL_TRIP, zoom });
  const placed = useRef<Label[]>([]);
  placed.current = placeLabels(scene, props.protocol, textWidth, placed.current);
  const labels = placed.current.filter(({ x }) => x >= NAMES_WIDTH);
  const { hover, pull, listeners, frameEvents } = usePointer(canvas, scene, labels, props);
  const selected = props.selected?.kind === "message" ? props.selected.id : undefined;

  useLayoutEffect(() => {
    const context = canvas.current?.getContext("2d");
    if (!context) return;
    const pen = new Pen(context, palette, props.scale);
    paintScene(pen, scene, labels, [selected, hover?.arrow?.flight.id]);
    if (pull) paintPull(pen, scene, pull.arrow, pull.x, pull.text);
    if (hover?.time === undefined) return;
    paintSeek(pen, scene, hover.at.x, say("diagram.seek", { time: timeText(hover.time, timeDigits(props.protocol)) }));
  });

  const zoomBy = (factor: number) => setZoom((old) => clamp(old * factor, ZOOM_STEP ** -5, ZOOM_STEP ** 6));
  function onWheel(event: WheelEvent) {
    if (!event.ctrlKey) return;
    event.preventDefault();
    zoomBy(ZOOM_STEP ** clamp(-event.deltaY / 50, -1, 1));
  }
  function selectNeighbour(step: number) {
    const ids = scene.arrows.filter(({ head }) => head.x > NAMES_WIDTH).map(({ flight }) => flight.id);
    const index = ids.indexOf(selected ?? 0);
    const id = ids.at(index < 0 ? Math.min(0, step) : (index + step) % ids.length);
    if (id) props.onSelect({ kind: "message", id });
  }

  const isClickable = (hover?.arrow ?? hover?.time ?? hover?.node) !== undefined;
  const cursor =
    pull || (hover?.arrow && canPull(hover.arrow.flight, props)) ? "ew-resize" : isClickable ? "pointer" : "";
  return (
    <div {...frameEvents}>
      <canvas ref={canvas} role="img" aria-label={say("diagram")} style={{ cursor }} onWheel={onWheel} {...listeners} />
      <DiagramButtons
        earlier={() => selectNeighbour(-1)}
        later={() => selectNeighbour(1)}
        out={() => zoomBy(1 / ZOOM_STEP)}
        in={() => zoomBy(ZOOM_STEP)}
      />
      {hover?.arrow && <MessageTooltip flight={hover.arrow.flight} near={hover.inWindow} />}
    </div>
  );
}

export function SpaceTime(props: SpaceTimeProps) {
  const [box, size, scale] = useScaledSize({ width: USUAL_WIDTH, height: usualHeight(props.moment.nodes.length) });
  return (
    <div ref={box} class="space-time" data-scale={scale} style={{ "--unit": `${scale}px` }}>
      {size.width > 0 && <Diagram {...props} size={size} scale={scale} />}
    </div>
  );
}
