namespace Kv.Simulation.Recovery;

/// <summary>The kinds of <see cref="Episodes"/>.</summary>
internal enum Episode
{
    Grow,
    Shrink,
    LoseVolume,
    ReturnOldVolume,
    RestoreBackup,
    ForceNewCluster,
    LoseAllVolumes,
}
