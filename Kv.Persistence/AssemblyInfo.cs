using System.Runtime.CompilerServices;

[assembly: InternalsVisibleTo("Kv.Actors")]
[assembly: InternalsVisibleTo("Kv.Actors.Tests")]
[assembly: InternalsVisibleTo("Kv.Gateway")]
[assembly: InternalsVisibleTo("Kv.Gateway.Tests")]
[assembly: InternalsVisibleTo("Kv.Persistence.Tests")]
[assembly: InternalsVisibleTo("Kv.Simulation")]
[assembly: InternalsVisibleTo("Kv.Simulation.Tests")]
[assembly: InternalsVisibleTo("Kv.Testing")]
