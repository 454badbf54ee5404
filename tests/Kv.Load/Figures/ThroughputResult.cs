namespace Kv.Load.Figures;

/// <summary>The medians of one load with 1,000 clients.</summary>
/// <param name="Writes">Whether the calls are puts. Otherwise they are linearizable gets.</param>
/// <param name="ByBenchmark">Whether etcd's load program made the calls. Otherwise this one did.</param>
/// <param name="ServerCpu">Microseconds per call, of all members together.</param>
/// <param name="LoadCpu">Microseconds per call, of the load program.</param>
internal sealed record ThroughputResult(bool Writes, int Members, bool ByBenchmark, Pair PerSecond, Pair ServerCpu, Pair LoadCpu);
