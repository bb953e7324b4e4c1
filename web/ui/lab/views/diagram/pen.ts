// SPDX-License-Identifier: MIT
// Lines, signs and labels on a canvas, in the colours of the theme.

import { SMALL_FONT } from "../../../pictures/measure";
import { type Box, distance, type Point, type Size } from "../../../pictures/plane";
import { SIGNS, type Sign } from "../../../pictures/signs";
import type { Label } from "./labels";
import type { Colour, Palette } from "./palette";

export class Pen {
  constructor(
    private readonly context: CanvasRenderingContext2D,
    private readonly palette: Palette,
    private readonly scale: number,
  ) {}

  clear({ width, height }: Size): void {
    const { canvas } = this.context;
    const dots = this.scale * devicePixelRatio;
    const [columns, rows] = [Math.round(width * dots), Math.round(height * dots)];
    if (canvas.width !== columns || canvas.height !== rows) Object.assign(canvas, { width: columns, height: rows });
    this.context.setTransform(columns / width, 0, 0, rows / height, 0, 0);
    this.context.textAlign = "center";
    this.font(SMALL_FONT).ink("card").box({ x: 0, y: 0, width, height });
  }

  font(font: string): this {
    this.context.font = font;
    return this;
  }

  ink(colour: Colour, opacity = 1): this {
    this.context.fillStyle = this.palette[colour];
    this.context.strokeStyle = this.palette[colour];
    this.context.globalAlpha = opacity;
    return this;
  }

  box({ x, y, width, height }: Box): void {
    this.context.fillRect(x, y, width, height);
  }

  line(from: Point, to: Point, width: number, dashes?: number[]): void {
    this.context.lineWidth = width;
    if (dashes) this.context.setLineDash(dashes);
    this.context.beginPath();
    this.context.moveTo(from.x, from.y);
    this.context.lineTo(to.x, to.y);
    this.context.stroke();
    if (dashes) this.context.setLineDash([]);
  }

  dot({ x, y }: Point, radius: number): void {
    this.context.beginPath();
    this.context.arc(x, y, radius, 0, 2 * Math.PI);
    this.context.fill();
  }

  private polygon(origin: Point, ...corners: [number, number][]): void {
    this.context.beginPath();
    for (const [x, y] of corners) this.context.lineTo(origin.x + x, origin.y + y);
    this.context.fill();
  }

  diamond(at: Point): void {
    this.polygon(at, [0, -6], [6, 0], [0, 6], [-6, 0]);
  }

  arrowhead(from: Point, to: Point, length: number): void {
    const scale = length / (distance(from, to) || 1);
    const [x, y] = [(from.x - to.x) * scale, (from.y - to.y) * scale];
    this.polygon(to, [0, 0], [x - y * 0.38, y + x * 0.38], [x + y * 0.38, y - x * 0.38]);
  }

  sign(sign: Sign, { x, y }: Point, width = 1.5): void {
    this.context.save();
    this.context.translate(x, y);
    this.context.lineWidth = width;
    this.context.lineJoin = "round";
    this.context.lineCap = "round";
    this.context.stroke(new Path2D(SIGNS[sign]));
    this.context.restore();
  }

  badge(sign: Sign, at: Point, colour: Colour): void {
    this.ink(colour).dot(at, 8);
    this.ink("card").sign(sign, at);
  }

  text(text: string, centre: Point): void {
    this.context.fillText(text, centre.x, Math.round(centre.y + 4));
  }

  label(label: Label): void {
    const { x, y, width, height, colour, isFilled } = label;
    if (isFilled) {
      this.ink(colour).context.beginPath();
      this.context.roundRect(x, y, width, height, height / 2);
      this.context.fill();
    } else this.ink("card", 0.85).box(label);
    this.ink(isFilled ? "card" : colour).text(label.text, { x: x + width / 2, y: y + height / 2 });
  }
}
