using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Unicode;
using Kv.Load.Workloads;

namespace Kv.Load.Nodes;

/// <summary>The objects of one Kubernetes resource, which an API server writes through one connection. Thread-safe.</summary>
/// <param name="count">The number of objects at the start.</param>
internal sealed class Resource(string name, int valueBytes, int count, MemberLink link)
{
    private const string Txn = "/etcdserverpb.KV/Txn";
    private const int KeyBytes = 80, OverheadBytes = 4 * KeyBytes, PutsAtOnce = 100;
    private const int RangeField = 1, PutField = 2, DeleteField = 3;

    private long _written;
    private long _repeated;

    public MemberLink Link => link;

    public byte[] Prefix { get; } = Encoding.ASCII.GetBytes($"/registry/{name}/");

    public byte[] End { get; } = Encoding.ASCII.GetBytes($"/registry/{name}0");

    /// <summary>The revision of each object, by its number modulo their count.</summary>
    public long[] Revisions { get; } = new long[count];

    /// <summary>The acknowledged writes after <see cref="FillAsync"/>.</summary>
    public long Written => Interlocked.Read(ref _written);

    /// <summary>The calls that have failed, and were repeated.</summary>
    public long Repeated => Interlocked.Read(ref _repeated);

    public static long RevisionOf(ReadOnlySpan<byte> response) => ProtoFields.FindNumber(ProtoFields.Find(response, 1), 3);

    public Task FillAsync() => Parallel.ForEachAsync(
        Enumerable.Range(0, count).Chunk(PutsAtOnce), new ParallelOptions { MaxDegreeOfParallelism = 8 }, async (numbers, _) =>
        {
            var revision = await link.CallAsync(Txn, PutsOf(numbers), RevisionOf) ?? throw new IOException($"The server refused the {name}.");
            Array.Fill(Revisions, revision, numbers[0], numbers.Length);
        });

    public async Task UpdateAsync(long turn)
    {
        var number = turn % count;
        Revisions[number] = await WriteAsync(number, Revisions[number]);
    }

    /// <summary>Puts or deletes an object if it has a revision, and returns the new one. The caller flushes the link.</summary>
    /// <exception cref="InvalidDataException">The object has another revision.</exception>
    public async Task<long> WriteAsync(long number, long revision, long lease = 0, bool deletes = false)
    {
        var answer = await Start(number, revision, lease, deletes);
        if (answer is { Succeeded: false })
        {
            throw new InvalidDataException($"a conflict in the {name}");
        }

        // If a repetition finds another revision, an earlier attempt has been applied.
        while (answer is null)
        {
            Interlocked.Increment(ref _repeated);
            await MemberLink.PauseAsync();
            var call = Start(number, revision, lease, deletes);
            await link.FlushAsync();
            answer = await call;
        }

        Interlocked.Increment(ref _written);
        return answer.Value.Revision;
    }

    private static Answer ReadAnswer(ReadOnlySpan<byte> response)
    {
        if (ProtoFields.FindNumber(response, 2) != 0)
        {
            return new Answer(Succeeded: true, RevisionOf(response));
        }

        var range = ProtoFields.Find(ProtoFields.Find(response, 3), RangeField);
        return new Answer(Succeeded: false, ProtoFields.FindNumber(ProtoFields.Find(range, 2), 3));
    }

    [SkipLocalsInit]
    private static void AddOperation(ref Message txn, int branch, int kind, scoped ReadOnlySpan<byte> request)
    {
        var operation = new Message(stackalloc byte[request.Length + 8]);
        operation.Bytes(kind, request);
        txn.Bytes(branch, operation.Written);
    }

    [SkipLocalsInit]
    private Task<Answer?> Start(long number, long revision, long lease, bool deletes)
    {
        var key = KeyOf(stackalloc byte[KeyBytes], number);
        var compare = new Message(stackalloc byte[OverheadBytes]);
        compare.Number(2, 2);                                  // the target is the mod revision
        compare.Bytes(3, key);
        compare.Number(6, revision);
        var onlyKey = new Message(stackalloc byte[OverheadBytes]);
        onlyKey.Bytes(1, key);

        var txn = new Message(stackalloc byte[valueBytes + OverheadBytes]);
        txn.Bytes(1, compare.Written);
        if (deletes)
        {
            AddOperation(ref txn, 2, DeleteField, onlyKey.Written);
        }
        else
        {
            AddPut(ref txn, key, lease);
        }

        AddOperation(ref txn, 3, RangeField, onlyKey.Written);
        return link.Start(Txn, txn.Written, ReadAnswer);
    }

    private byte[] PutsOf(int[] numbers)
    {
        Span<byte> key = stackalloc byte[KeyBytes];
        var txn = new Message(new byte[numbers.Length * (valueBytes + OverheadBytes)]);
        foreach (var number in numbers)
        {
            AddPut(ref txn, KeyOf(key, number), lease: 0);
        }

        return txn.Written.ToArray();
    }

    /// <summary>A value begins with its timestamp, from which the watchers compute their delay.</summary>
    [SkipLocalsInit]
    private void AddPut(ref Message txn, scoped ReadOnlySpan<byte> key, long lease)
    {
        var put = new Message(stackalloc byte[valueBytes + OverheadBytes]);
        put.Put(key, valueBytes);
        put.Number(3, lease);
        AddOperation(ref txn, 2, PutField, put.Written);
    }

    /// <summary>Successive objects are far apart in the order of keys.</summary>
    private ReadOnlySpan<byte> KeyOf(Span<byte> into, long number)
    {
        var hash = unchecked((uint)number * 2654435761);
        Utf8.TryWrite(into, $"/registry/{name}/team-{hash % 200:D3}/workload-{hash:x8}-{number:D7}", out var length);
        return into[..length];
    }

    private readonly record struct Answer(bool Succeeded, long Revision);
}
