// SPDX-License-Identifier: MIT
// Pointing at the parts of the ring. The Tab key stops once at the nodes, once at the messages and once at the links.
// The arrow keys move within each group.

import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type { RingProps, Target } from "./ring-model";

const ARROWS: Record<string, number> = { ArrowRight: 1, ArrowDown: 1, ArrowLeft: -1, ArrowUp: -1 };

function idOf(target: Target): string {
  return target.kind === "link" ? `${Math.min(target.a, target.b)}-${Math.max(target.a, target.b)}` : `${target.id}`;
}

export const targetKey = (target: Target | undefined) => (target ? target.kind + idOf(target) : "");

export function targetOf(event: Event): Target | undefined {
  const {
    node,
    label,
    message = label,
    link,
  } = (event.target as Element).closest<SVGElement>("[role=button], [data-label]")?.dataset ?? {};
  if (node) return { kind: "node", id: Number(node) };
  if (message) return { kind: "message", id: Number(message) };
  const [a = 0, b = 0] = link?.split("-").map(Number) ?? [];
  return link ? { kind: "link", a, b } : undefined;
}

export function canSelect(props: RingProps, kind: Target["kind"]): boolean {
  return props.onSelect !== undefined && (props.selectable?.includes(kind) ?? true);
}

/** Returns the SVG attributes that make a node, link or message accessible and selectable. */
export function targetAttributes(props: RingProps, target: Target, label: string, isTabStop: boolean) {
  const named = { [`data-${target.kind}`]: idOf(target), "aria-label": label };
  if (!canSelect(props, target.kind)) return { ...named, role: "img" as const };
  const isSelected = targetKey(target) === targetKey(props.selected);
  return { ...named, role: "button" as const, tabindex: isTabStop ? 0 : -1, "aria-pressed": isSelected };
}

function handleKey(event: KeyboardEvent, props: RingProps): void {
  const target = targetOf(event);
  const step = ARROWS[event.key];
  if (!target || event.altKey || event.ctrlKey || event.metaKey) return;
  if (step) {
    const part = event.target as SVGElement;
    const parts = [...(part.parentNode?.querySelectorAll<SVGElement>("[tabindex]") ?? [])];
    parts.at((parts.indexOf(part) + step) % parts.length)?.focus();
  } else if (event.key === "Enter" || event.key === " ") props.onSelect?.(target);
  else return;
  event.preventDefault();
  event.stopPropagation();
}

/**
 * Returns the focused part, and the picture's listeners. If the focused part vanishes, the picture itself takes the
 * focus.
 */
export function useTargets(props: RingProps) {
  const ref = useRef<SVGSVGElement>(null);
  const [focused, setFocused] = useState<Target>();
  const hadFocus = ref.current?.contains(document.activeElement);
  useLayoutEffect(() => {
    if (hadFocus && document.activeElement === document.body) ref.current?.focus({ preventScroll: true });
  });
  const listeners = {
    ref,
    onClick: (event: MouseEvent) => props.onSelect?.(targetOf(event)),
    onKeyDown: (event: KeyboardEvent) => handleKey(event, props),
    onPointerOver: (event: PointerEvent) => event.pointerType !== "touch" && props.onHover?.(targetOf(event)),
    onPointerLeave: () => props.onHover?.(undefined),
    onFocusIn: (event: FocusEvent) => {
      setFocused(targetOf(event));
      if ((event.target as Element).matches(":focus-visible")) props.onHover?.(targetOf(event));
    },
    onFocusOut: () => props.onHover?.(undefined),
  };
  return { focused, listeners };
}

/** The index of the part that Tab goes to. */
export function tabStop(targets: Target[], focused: Target | undefined): number {
  return Math.max(0, targets.map(targetKey).indexOf(targetKey(focused)));
}
