namespace Kv.Simulation.Recovery;

/// <summary>The kinds of episodes in a run with <see cref="FaultKinds.Recovery"/>.</summary>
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
