using System.Text;
using Google.Protobuf;
using Kv.Actors.Consumers;
using Kv.Actors.Extensions;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Simulation.Extensions;

/// <summary>The faults, restarts and writes of a run, in the order in which they began.</summary>
internal sealed class ExtensionHistory
{
    /// <summary>The limit of the final keys, and of the writes without a fault: of the clients, and of the extension.</summary>
    private const int OrdinaryLines = 100;

    /// <summary>Bounds the report of an extension that fails without a pause.</summary>
    private const int NotableLines = 2000;
    private const int MaxOperations = 4;
    private const int MaxTextBytes = 60;

    private readonly Queue<Line> _notable = [], _clientWrites = [], _writes = [];
    private long _lines;

    public bool HasWrites { get; private set; }

    /// <summary>The time of the last write, in ticks.</summary>
    public long LastWrite { get; private set; }

    /// <summary>The keys at the end of a failed run, with a heading.</summary>
    public string FinalKeys { get; private set; } = "";

    /// <param name="machine">0 for all.</param>
    public void AddFault(long ticks, int machine, string kind) => Keep(Create(ticks, PlaceOf(machine), $"FAULT {kind}"));

    public void AddRestart(long ticks, int machine, string text) => Keep(Create(ticks, PlaceOf(machine), text));

    public Line AddWrite(long ticks, int machine, TxnRequest txn)
    {
        (LastWrite, HasWrites) = (ticks, true);
        return AddWrite(_writes, Create(ticks, PlaceOf(machine), Describe(txn)));
    }

    public Line AddClientWrite(long ticks, TxnRequest txn) => AddWrite(_clientWrites, Create(ticks, "  ", $"CLIENT {Describe(txn)}"));

    /// <summary>Notes the keys of a state. Of a large state, it takes the first keys under each top-level prefix.</summary>
    public void SetFinalKeys(KvState state)
    {
        var prefixes = state.Range(KeyRange.All).GroupBy(static entry => entry.Key.ToString().Split('/') is [var first, _, ..] ? first : "").ToList();
        var share = Math.Max(1, OrdinaryLines / Math.Max(1, prefixes.Count));
        var lines = prefixes.Take(OrdinaryLines).SelectMany(entries =>
            entries.Take(share).Select(Describe).Concat(entries.Count() > share ? [$"… and {entries.Count() - share} more"] : []));
        FinalKeys = string.Join('\n', lines.Prepend($"The keys at revision {state.Revision}:"));
    }

    public override string ToString()
    {
        var lines = _notable.Concat(_clientWrites).Concat(_writes).OrderBy(static line => line.Number).ToList();
        var omitted = _lines > lines.Count ? $"({_lines - lines.Count} earlier lines are left out; writes without a fault go first)\n" : "";
        return omitted + string.Join('\n', lines);
    }

    private static string PlaceOf(int machine) => machine == 0 ? "  " : $"n{machine}";

    private static string Describe(KvEntry entry)
    {
        try
        {
            return $"{TextOf(entry.Key.Span)} = {TextOf(entry.Value.Span)} (revision {entry.ModRevision})";
        }
        catch (IOException fault)
        {
            return $"{TextOf(entry.Key.Span)} cannot be read: {fault.Message}";
        }
    }

    private static string Describe(TxnRequest txn)
    {
        var own = txn.Compare.Where(static compare => !compare.Key.Span.StartsWith(ConsumerKeys.Prefix));
        var conditions = own.Take(MaxOperations).Select(static compare => compare.Target switch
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

    private static string TextOf(ByteString bytes) => TextOf(bytes.Span);

    private static string TextOf(ReadOnlySpan<byte> bytes)
    {
        var text = Encoding.UTF8.GetString(bytes[..Math.Min(bytes.Length, MaxTextBytes)]);
        var printable = string.Concat(text.Select(static letter => char.IsControl(letter) ? '?' : letter));
        return bytes.Length > MaxTextBytes ? $"{printable}…" : printable;
    }

    private Line Create(long ticks, string place, string text) =>
        new(_lines++, FormattableString.Invariant($"{new TimeSpan(ticks).TotalSeconds,9:F3} s {place} {text}"));

    private Line AddWrite(Queue<Line> writes, Line line)
    {
        line.Outcome = " -> no answer";
        writes.Enqueue(line);
        if (writes.Count > OrdinaryLines && writes.Dequeue() is var oldest && (oldest.IsStruck || !oldest.IsAnswered))
        {
            Keep(oldest);
        }

        return line;
    }

    private void Keep(Line line)
    {
        _notable.Enqueue(line);
        if (_notable.Count > NotableLines)
        {
            _notable.Dequeue();
        }
    }

    /// <summary>A line of the history.</summary>
    public sealed class Line(long number, string text)
    {
        public long Number => number;

        public string Outcome { get; set; } = "";

        public bool IsAnswered { get; private set; }

        /// <summary>Whether a fault was aimed at the write.</summary>
        public bool IsStruck { get; set; }

        /// <summary>Whether a client has sent the write again, so that it may be applied twice.</summary>
        public bool IsRepeated { get; set; }

        public void Record(Outcome<TxnResponse> outcome)
        {
            IsAnswered = outcome.Ok && !IsRepeated;
            Outcome = outcome switch
            {
                { Ok: false } => $" -> {outcome.Error}",
                { Value.Succeeded: true } => $" -> revision {outcome.Value.Header.Revision}",
                _ => " -> a condition is false",
            };
        }

        public override string ToString() => IsRepeated ? $"{text}{Outcome}, after a retry" : $"{text}{Outcome}";
    }
}
