// One server and four processes that share it: two compete for leadership, one reloads its settings while it runs, and one deploys under a lock.
var builder = DistributedApplication.CreateBuilder(args);
var kv = builder.AddKvActors("kv");
foreach (var (name, example) in new[] { ("billing-1", "election"), ("billing-2", "election"), ("greeter", "configuration"), ("deployer", "lock") })
{
    builder.AddDotnetProject(name, "../Kv.Client.Examples/Kv.Client.Examples.csproj").WithArgs(example, kv.Resource).WaitFor(kv);
}

builder.Build().Run();
