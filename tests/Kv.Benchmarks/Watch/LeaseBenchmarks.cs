using BenchmarkDotNet.Attributes;
using Kv.Actors.Lease;
using Kv.Actors.Model;

namespace Kv.Benchmarks.Watch;

/// <summary>Measures a keep-alive and a grant with 100,000 live leases.</summary>
[MemoryDiagnoser]
public class LeaseBenchmarks
{
    private const int Leases = 100_000;
    private SynchronizedLessor _clock = null!;
    private Lessor _lessor = null!;
    private LeaseTable _table = null!;
    private MonotonicTime _now;
    private long _next;

    /// <summary>Grants the leases.</summary>
    [GlobalSetup]
    public void Setup()
    {
        _table = new LeaseTable();
        for (var i = 1; i <= Leases; i++)
        {
            _table.Grant(new LeaseId(i), 60, out _);
        }

        _lessor = new Lessor(new LessorLimits());
        _lessor.Promote(default, TimeSpan.Zero, _table.View());
        _clock = new SynchronizedLessor(TimeProvider.System, new LessorLimits());
    }

    /// <summary>Renews one lease; the clock moves so that none expires.</summary>
    [Benchmark]
    public Renewal Renew()
    {
        _now = _now.Plus(TimeSpan.FromMicroseconds(10));
        return _lessor.Renew(new LeaseId((_next++ * 7919 % Leases) + 1), _now, out _);
    }

    /// <summary>Measures a keep-alive for an unknown lease on the gateway's path: lock, clock and lookup.</summary>
    [Benchmark]
    public Renewal Clock() => _clock.Renew(new LeaseId(1), out _);

    /// <summary>Grants a lease, takes a view of the table as a root does, and revokes the lease.</summary>
    [Benchmark]
    public int GrantAndRevoke()
    {
        _table.Grant(new LeaseId(Leases + 1), 60, out _);
        var count = _table.View().Count;
        _table.Revoke(new LeaseId(Leases + 1), out _);
        return count;
    }
}
