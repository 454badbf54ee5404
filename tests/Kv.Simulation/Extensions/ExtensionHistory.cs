using System.Text;
using Google.Protobuf;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Simulation.Extensions;

/// <summary>The last faults and the extension's last writes, in the order in which they began.</summary>
internal sealed class ExtensionHistory
{
    private const int LinesOfEach = 30;
    private const int MaxOperations = 4;
    private const int MaxTextBytes = 60;

    private readonly Queue<Line> _faults = [], _writes = [];
    private long _lines;

    public bool HasWrites => _writes.Count > 0;

    /// <summary>The time of the last write, in ticks.</summary>
    public long LastWrite { get; private set; }

    /// <param name="machine">0 for all.</param>
    public void AddFault(long ticks, int machine, string kind) => Add(_faults, ticks, machine, $"FAULT {kind}");

    /// <returns>Records the write's outcome.</returns>
    public Action<Outcome<TxnResponse>> AddWrite(long ticks, int machine, TxnRequest txn)
    {
        LastWrite = ticks;
        var line = Add(_writes, ticks, machine, Describe(txn));
        line.Outcome = " -> no answer";
        return outcome => line.Outcome = outcome switch
        {
            { Ok: false } => $" -> {outcome.Error}",
            { Value.Succeeded: true } => $" -> revision {outcome.Value.Header.Revision}",
            _ => " -> a condition is false",
        };
    }

    public override string ToString() =>
        string.Join('\n', _faults.Concat(_writes).OrderBy(static line => line.Number).Select(static line => line.Text + line.Outcome));

    private static string Describe(TxnRequest txn)
    {
        var conditions = txn.Compare.Take(MaxOperations).Select(static compare => compare.Target switch
        {
            Compare.Types.CompareTarget.Value => $"if {TextOf(compare.Key)} = {TextOf(compare.Value)}",
            _ when compare.ModRevision + compare.CreateRevision is > 0 and var revision => $"if {TextOf(compare.Key)} is of revision {revision}",
            _ => $"if {TextOf(compare.Key)} is missing",
        });
        var operations = txn.Success.Take(MaxOperations).Select(static operation => operation switch
        {
            { RequestPut: { } put } => $"put {TextOf(put.Key)} = {TextOf(put.Value)}",
            { RequestDeleteRange: { } delete } => $"delete {TextOf(delete.Key)}",
            _ => $"({Describe(operation.RequestTxn)})",
        });
        var isCut = Math.Max(txn.Compare.Count, txn.Success.Count) > MaxOperations;
        return string.Join(", ", conditions.Concat(operations)) + (isCut ? ", …" : "");
    }

    private static string TextOf(ByteString bytes)
    {
        var text = Encoding.UTF8.GetString(bytes.Span[..Math.Min(bytes.Length, MaxTextBytes)]);
        var printable = string.Concat(text.Select(static letter => char.IsControl(letter) ? '?' : letter));
        return bytes.Length > MaxTextBytes ? $"{printable}…" : printable;
    }

    private Line Add(Queue<Line> lines, long ticks, int machine, string text)
    {
        var place = machine == 0 ? "  " : $"n{machine}";
        var line = new Line(_lines++, FormattableString.Invariant($"{new TimeSpan(ticks).TotalSeconds,9:F3} s {place} {text}"));
        lines.Enqueue(line);
        if (lines.Count > LinesOfEach)
        {
            lines.Dequeue();
        }

        return line;
    }

    private sealed record Line(long Number, string Text)
    {
        public string Outcome { get; set; } = "";
    }
}
