// SPDX-License-Identifier: MIT
// Shows the text of an exercise: paragraphs, **strong**, `code`, and blocks of code between two lines of ```.

/** Returns true for a piece with markup. split() with a pattern of one group puts those pieces at the odd indexes. */
const isMarked = (index: number) => index % 2 === 1;

export function Phrase({ text }: { text: string }) {
  const pieces = text.split(/(`[^`]+`|\*\*[^*]+\*\*)/).map((piece, index) => {
    if (!isMarked(index)) return piece;
    return piece.startsWith("`") ? (
      <code key={index}>{piece.slice(1, -1)}</code>
    ) : (
      <strong key={index}>{piece.slice(2, -2)}</strong>
    );
  });
  return <>{pieces}</>;
}

function Paragraphs({ text }: { text: string }) {
  const paragraphs = text.split(/\n{2,}/).filter((paragraph) => paragraph.trim() !== "");
  return (
    <>
      {paragraphs.map((paragraph) => (
        <p key={paragraph}>
          <Phrase text={paragraph} />
        </p>
      ))}
    </>
  );
}

export function Prose({ text }: { text: string }) {
  const pieces = text.split(/^```\w*\n([\s\S]*?)\n```$/m);
  return (
    <>
      {pieces.map((piece, index) =>
        isMarked(index) ? <pre key={index}>{piece}</pre> : <Paragraphs key={index} text={piece} />,
      )}
    </>
  );
}
