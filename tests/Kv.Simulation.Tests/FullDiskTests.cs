using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Simulation;

/// <summary>Disks that stay full until the operator acts.</summary>
[Heavy]
public class FullDiskTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_member_with_a_full_disk_gives_space_back_or_names_enough_bytes(int members)
    {
        var plan = new SimPlan(members, TimeSpan.FromSeconds(15), FaultKinds.Crashes | FaultKinds.Full);
        var events = SimSeeds.Of(6, 60).SelectMany(seed => SimRun.Run(seed, plan).Storage.Keys).ToHashSet();
        Assert.Contains(StorageEvents.SpaceWithoutHelp, events);
        Assert.Contains(StorageEvents.SpaceAfterFreeing, events);
    }
}
