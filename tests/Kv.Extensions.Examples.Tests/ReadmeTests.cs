using Kv.Actors.Extensions;
using Kv.Actors.Model;
using Kv.Simulation.Extensions;
using Xunit;

namespace Kv.Readme.Examples;

/// <summary>The README's test, which <c>ManualTests</c> compares with this file. It needs the package Kv.Simulation.</summary>
public sealed class ReadmeTests : KvExtensionTest
{
    [Fact]
    public void Every_change_is_audited_despite_faults() => Simulate<AuditTrail>(new KvScenario
    {
        Clients = members => members.CommitEachSecondAsync(20, i => new KvTxn().Put("config/color", $"shade {i}")),
        Eventually = state => state.Count(KeyRange.Prefix("audit/")) == state.Get("config/color")?.Version,
        Compacts = false,                                             // no compaction of changes that are not read yet
    });
}
