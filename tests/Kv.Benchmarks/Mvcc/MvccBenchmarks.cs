using System.Text;
using BenchmarkDotNet.Attributes;
using Google.Protobuf;
using Kv.Actors.Apply;
using Kv.Actors.Lease;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.State;

namespace Kv.Benchmarks.Mvcc;

/// <summary>Measures requests on a store of 200,000 keys of about 30 bytes with 256-byte values, without network and log.</summary>
[MemoryDiagnoser]
public class MvccBenchmarks
{
    private const int Keys = 200_000;
    private readonly PutRequest[] _puts = new PutRequest[Keys];
    private readonly byte[][] _keys = new byte[Keys][];
    private readonly byte[] _buffer = new byte[1 << 20];
    private readonly RangeRequest _page = All(limit: 1000);
    private readonly RangeRequest _lastPage = All(limit: 1000, RangeRequest.Types.SortOrder.Descend);
    private readonly RangeRequest _count = All(countOnly: true);
    private KvApplier _applier = new(new MvccStore(), new LeaseTable());
    private int _next;

    /// <summary>Number of puts published together.</summary>
    [Params(1, 256)]
    public int Batch { get; set; }

    /// <summary>Fills the store in random order.</summary>
    [GlobalSetup]
    public void Fill()
    {
        var order = Enumerable.Range(0, Keys).ToArray();
        new Random(1).Shuffle(order);
        for (var i = 0; i < Keys; i++)
        {
            _keys[i] = Encoding.ASCII.GetBytes($"/registry/pods/ns-{order[i] % 100}/pod-{order[i]:d8}");
            _puts[i] = new PutRequest { Key = ByteString.CopyFrom(_keys[i]), Value = ByteString.CopyFrom(new byte[256]) };
        }

        _applier = new KvApplier(new MvccStore(), new LeaseTable());
        foreach (var put in _puts)
        {
            _applier.Apply(put);
        }

        _applier.Store.Publish();
    }

    /// <summary>Overwrites a random key. Compaction keeps pace, as in a well-maintained cluster.</summary>
    [Benchmark]
    public void Put()
    {
        _applier.Apply(_puts[_next]);
        if (++_next % Batch == 0)
        {
            _applier.Store.CompactStep(Batch * 2);
            _applier.Store.Publish();
        }

        if (_next == Keys)
        {
            _next = 0;
            _applier.Store.Compact(_applier.Store.CurrentRevision);
        }
    }

    /// <summary>Reads a random key.</summary>
    [Benchmark]
    public KeyVersion? Get() => _applier.Store.Root.Get(_keys[_next = (_next + 1) % Keys]);

    /// <summary>Finds the first 1,000 keys and writes the response.</summary>
    [Benchmark]
    public int RangeOf1000() => Write(_page);

    /// <summary>Finds the last 1,000 keys and writes the response.</summary>
    [Benchmark]
    public int LastPageOf1000() => Write(_lastPage);

    /// <summary>Counts all keys.</summary>
    [Benchmark]
    public long Count() => _applier.Store.Root.Range(KvMapper.QueryOf(_count)).Value!.Count;

    /// <summary>Hashes the whole state.</summary>
    [Benchmark]
    public KvHash HashKv()
    {
        KvHasher.HashKv(_applier.Store.Root, 0, out var hash);
        return hash;
    }

    private int Write(RangeRequest request)
    {
        var reply = new RangeResponseEncoder(_applier.Store.Root.Range(KvMapper.QueryOf(request)).Value!, request.KeysOnly);
        reply.Size();
        return reply.WriteTo(_buffer);
    }

    private static RangeRequest All(int limit = 0, RangeRequest.Types.SortOrder order = RangeRequest.Types.SortOrder.None, bool countOnly = false) => new()
    {
        Key = ByteString.CopyFrom(0),
        RangeEnd = ByteString.CopyFrom(0),
        Limit = limit,
        SortOrder = order,
        CountOnly = countOnly,
    };
}
